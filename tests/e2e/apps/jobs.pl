# The least that an application of Minion has: a task, and a page that puts it into the queue.
use Mojolicious::Lite -signatures;

plugin Minion => {Pg => $ENV{DATABASE_URL}};
app->minion->add_task(greet => sub ($job, $name) { });

post '/jobs' => sub ($c) {
  $c->minion->enqueue(greet => [$c->req->json->{name}]);
  $c->rendered(201);
};

app->start;
