"""Races the requests of a running application, for `dev --races`.

    dev                         chooses the pairs, and reports      `spanproof.serve.dev.races`
    the application             notes each request, and forks       `watching`, `forking`
    └─ a parked fork            has the memory and the data of      `parking`
       │                        the moment before one request
       └─ a supervisor          does the jobs that `dev` sends      `racing`, `repeating`, `telling`
          └─ workers            call the application again          `sending`

A fork is made when a request begins that may write, or else at its first write. The data are read
just before that write. So a request that only reads waits for no snapshot, and a GET for no fork.
A request's `recordings` have its `bodies`, its `stores`, and the `exchanges` with other services,
from which a replay answers its calls. `deliveries` parks a further fork for each job that it sends,
and `visits` describes both for `dev`.
While a request runs, `priority` holds the replays back, and `excusing` notes what it waits for.
"""
