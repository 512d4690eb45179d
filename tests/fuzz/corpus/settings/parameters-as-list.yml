# Three6
        postgresql:
            use_pg_rewind: true
            use_slots: trte
            parameters:
             -  wal_level: lici
                hot_standby: "on"
                wal_k~ep_segments: 9
                max_wal_senders: 03
   
                wal__og_hints: poco
