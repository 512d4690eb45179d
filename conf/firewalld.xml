<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>pgbaton</short>
  <description>The default ports that the nodes of a pgbaton cluster use to reach each other: Raft, settings transfer, PostgreSQL and the REST API. Adding this service to a zone opens them to the whole zone. To open them to one node, use a rich rule with a source address.</description>
  <port protocol="tcp" port="2222-2223"/>
  <port protocol="tcp" port="5432"/>
  <port protocol="tcp" port="8008"/>
</service>
