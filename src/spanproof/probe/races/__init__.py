"""Proves a race between two functions by running them on copies of their data.

Two requests are serializable if every interleaving ends as one of the two serial orders does. So
the serial runs are the oracle, and a schedule that ends otherwise is the proof.

    the program               waits, and reads its uncommitted rows on request      `replaying`
    └─ the supervisor         owns the copies, and decides who runs next            `searching`
       ├─ worker A            calls one function, and asks before each statement    `worker`
       └─ worker B            the same; new for each run, or else kept            `reusing`

All are forks, so the functions keep their mocks and settings. Each function has a process of its
own, as under a server with two workers: two threads would share the test's client and session.

Begin with `model`, then read the three modules that decide: `searching`, `scheduling` and
`comparing`. `staging` and `monitoring` give the scheduler its processes, and a `stopwatch` their
own time. The `hooks` lead a worker to the `copies` and to the time of its `timeline`, and the
`sandbox` stops whatever goes elsewhere. The probe's rules for hooks do not bind these, since they
are installed only in a worker.
"""
