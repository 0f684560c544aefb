"""What `-h` shows of each command: its main options and its examples.

Tests parse every example, and check that each of these screens fits 30 lines of 80 columns.
"""

from __future__ import annotations

from typing import Final


class Brief:
    """The main options, separated by spaces, and lines that a shell accepts as they are."""

    def __init__(self, options: str, *examples: str) -> None:
        self.options, self.examples = options, examples


_TRACES: Final = {
    "check": Brief(
        "--output --all --ignore --fail-on --baseline",
        "spanproof check traces.json",
        'spanproof check "exports/*.jsonl.gz" -o report.html',
        "spanproof check traces/ --baseline known.json -o findings.sarif",
        "spanproof check one-day/ --engine local --memory 2GB",
        "spanproof check --from jaeger=http://jaeger:16686 --since 1h --service cart",
        "curl -s --cert me.pem https://traces/export | spanproof check -",
    ),
    "dev": Brief(
        "--fail-on --baseline --output --http --install",
        "spanproof dev -- python manage.py runserver",
        "spanproof dev -- npm start",
        "spanproof dev -- pytest",
    ),
    "serve": Brief(
        "--data --http --max-size --webhook",
        "spanproof serve",
        "spanproof serve -o report.html -- go test ./...",
        "spanproof serve --http 0.0.0.0:4318 --token-file token.txt",
    ),
    "mcp": Brief(
        "--server",
        "spanproof mcp --server dev",
        "spanproof mcp /srv/shop /var/exports --server http://127.0.0.1:4318",
    ),
    "why": Brief(
        "--before --during --at --by --output",
        "spanproof why --before good.json --during bad.json",
        "spanproof why traces/ --at 14:05 --window 10m -o why.html",
        "spanproof why --from tempo=http://tempo:3200 --at 14:05",
        "spanproof why traces/ --by service.version",
    ),
    "info": Brief(
        "--format --keep-going",
        "spanproof info traces.json",
        "spanproof info exports/ --format json",
        "spanproof info one-day/ --memory 600MB --spill /scratch",
    ),
    "show": Brief(
        "--list --all --rows",
        "spanproof show traces.json",
        "spanproof show traces.json --list",
        "spanproof show web.log cart.log --trace 4bf92f",
    ),
    "draw": Brief(
        "--output --axis --threads",
        "spanproof draw traces.json",
        "spanproof draw traces.json 4bf92f -o trace.svg",
        "spanproof draw events.log --axis logical",
        "spanproof draw run.jsonl --threads",
    ),
    "order": Brief(
        "--trace --span --why --output",
        "spanproof order traces.json",
        "spanproof order traces.json --span 74280ae0",
        "spanproof order traces.json --trace 1e223f --format dot | dot -Tsvg > o.svg",
    ),
    "critical-path": Brief(
        "--trace --top --what-if --output",
        "spanproof critical-path traces.json",
        'spanproof critical-path "exports/*.jsonl.gz" --by context --top 40',
        "spanproof critical-path traces.json --trace 4bf92f",
        "spanproof critical-path traces.json -o flame.svg",
        'spanproof critical-path traces.json --what-if "cart · GET /items=50%"',
        "spanproof critical-path one-day/ --master spark://cluster:7077",
    ),
    "scaling": Brief(
        "--run --workers --predict --output",
        "spanproof run parallel cpu --traces cpu.jsonl && spanproof scaling cpu.jsonl",
        "spanproof scaling cpu.jsonl --predict 16,32 -o cpu.svg",
        'spanproof scaling exports/ --run "nightly import" --workers import.pool_size',
    ),
    "metrics": Brief(
        "--metric --by --series --output",
        "spanproof metrics metrics.json",
        'spanproof metrics exports/ --metric "http.*" --by service.name,http.route',
        "spanproof metrics metrics.pb --by service.name -o metrics.svg",
        "spanproof metrics metrics.pb --series --format json",
    ),
    "diff": Brief(
        "--trace --trace-b --causal --all",
        "spanproof diff before-collector.json after-collector.json",
        "spanproof diff monday.jsonl tuesday.jsonl --trace 0f3a --trace-b 77c1",
        "spanproof diff old.json new.json --causal",
    ),
    "skew": Brief(
        "--reference --model --same-clock --output",
        "spanproof skew traces.json",
        'spanproof skew "exports/*.jsonl.gz" --model drift --reference db-1',
        "spanproof skew traces.json --same-clock web-1,cart-1 -o clocks.svg",
        "spanproof convert traces.json corrected.json --correct-skew",
    ),
    "convert": Brief(
        "--format --normalise --correct-skew",
        "spanproof convert zipkin.json traces.jsonl",
        "spanproof convert exports/ traces.parquet",
        "spanproof convert traces.pb jaeger.json --format jaeger-json",
    ),
    "collector": Brief(
        "--runs --against --gateway --env",
        "spanproof collector config.yaml",
        "spanproof collector config.yaml --runs",
        "spanproof collector new.yaml --against old.yaml",
        "spanproof collector agent.yaml --gateway gateway.yaml",
        "helm template ./chart | spanproof collector -",
    ),
}

_PROGRAMS: Final = {
    "record": Brief(
        "--output --deadlock-after --attach",
        "spanproof record -o run.jsonl shop.py --port 8080",
        "spanproof record -o run.jsonl --deadlock-after 5 -m shop.server",
        "spanproof record -o run.jsonl --memory Account.total shop.py",
        "spanproof check run.jsonl  # afterwards",
        "spanproof record --attach 4711  # a program that already hangs",
    ),
    "run parallel": Brief(
        "--on --workers --tasks --traces",
        "spanproof run parallel cpu",
        "spanproof run parallel python --on processes --workers 1,2,4",
        "spanproof run parallel wait --on asyncio --workers 1,16,64 --tasks 256",
        "spanproof run parallel shop.images:resize --tasks 100 -o resize.svg",
    ),
    "run supervisor": Brief("--output", "spanproof run supervisor scenarios.jsonl"),
    "run meta-tracing": Brief("--depth --repeats", "spanproof run meta-tracing --depth 2"),
}

_STORES: Final = {
    "consistency": Brief(
        "--levels --object --why --output",
        "spanproof consistency history.edn --object register",
        "spanproof consistency store/latest --levels read-your-writes",
        "spanproof consistency history.edn --why linearizable --around 20",
        "spanproof consistency traces.jsonl --config spanproof.toml -o answer.html",
    ),
    "history": Brief(
        "--config --explain --output",
        "spanproof history traces.jsonl --config spanproof.toml --explain 5",
        "spanproof history traces.jsonl -o history.edn",
    ),
    "workload": Brief(
        "--url --isolation --faults --traces",
        "spanproof workload sqlite",
        "spanproof workload replicas --faults lag",
        "spanproof workload postgresql --isolation repeatable-read --interleaved",
        "spanproof workload redis --replica redis://127.0.0.1:6380/0 -o redis.html",
    ),
    "maelstrom": Brief(
        "--nodes --rate --time-limit --nemesis",
        "spanproof maelstrom echo -- python my_node.py",
        "spanproof maelstrom lin-kv --nemesis kill -- spanproof node raft --maelstrom",
    ),
    "node": Brief(
        "--id --peers --data --traces",
        "spanproof node raft --id 1 --peers 7101,7102,7103 --data data/1 &",
        "spanproof node raft --id 2 --peers 7101,7102,7103 --data data/2 &",
        "spanproof node raft --id 3 --peers 7101,7102,7103 --data data/3 &",
        "spanproof kv 7101 write x 1",
    ),
    "kv": Brief(
        "--timeout",
        "spanproof kv 7101 write greeting hello",
        "spanproof kv 7101,7102,7103 read greeting",
    ),
    "explore": Brief(
        "--nodes --crashes --stops --mutant --delay",
        "spanproof explore two-phase-commit --nodes 5 --symmetry",
        "spanproof explore two-phase-commit --stops 1  # shows why it blocks",
        "spanproof explore raft --mutant vote-not-persisted --crashes 1",
    ),
    "run": Brief(
        "",
        "spanproof run raft --seeds 1..100",
        "spanproof run turing 1RB1LB_1LA1RZ",
        "spanproof run raft -h  # each system has its own options",
    ),
    "run PROTOCOL": Brief(
        "--seed --seeds --nodes --faults --mutant --traces",
        "spanproof run paxos --seed 7 --traces run.jsonl",
        "spanproof run paxos --seeds 1..1000",
        "spanproof run paxos --faults loss=0.2,partition=3 --nodes 5",
        "spanproof run raft --mutant figure-8 --strategy guided",
        "spanproof run raft --replay raft-figure-8-0.replay.json --mutant none",
    ),
    "run mutants": Brief(
        "--list --runs --save",
        "spanproof run mutants --list",
        "spanproof run mutants paxos figure-8",
    ),
    "run failures": Brief(
        "--protocols --models --runs --picture",
        "spanproof run failures --picture failures.svg",
        "spanproof run failures --protocols raft,paxos --models crash-stop --runs 100",
    ),
    "run cap": Brief(
        "--stores --nodes --picture --traces",
        "spanproof run cap --picture cap.svg",
        "spanproof run cap --stores quorum:2:4,quorum:4:2 --pipeline none --verbose",
        "spanproof run cap --traces cap.jsonl && spanproof consistency cap.jsonl",
    ),
    "run flp": Brief(
        "--protocol --nodes --replay --picture",
        "spanproof run flp --protocol paxos --nodes 3 --picture flp.svg",
        "spanproof run flp --replay paxos-3.certificate.json",
        "spanproof run flp --protocol wait-for-all",
    ),
}

_PROCESSES: Final = {
    "conform": Brief(
        "--spec --map --stream",
        "spanproof conform traces.json --spec order.csp --map order.toml",
        "tail -f traces.jsonl | spanproof conform - --stream --spec order.csp",
        "spanproof conform cases.json --question forall --format ndjson",
    ),
    "refine": Brief(
        "--assert --only --brief --emit-trace",
        "spanproof refine model.csp",
        'spanproof refine model.csp --only --assert "System :[deadlock free]"',
        "spanproof refine model.csp --emit-trace counterexamples.json",
    ),
    "cspm": Brief(
        "--print --parse",
        "spanproof cspm model.csp",
        'spanproof cspm model.csp --print "card(Events)"',
    ),
    "run process": Brief(
        "--seed --by-hand --steps",
        "spanproof run process model.ccs:System --seed 1 --steps 10",
        "spanproof run process model.csp:System --by-hand",
    ),
    "lts": Brief(
        "",
        "spanproof lts info model.ccs:System",
        'spanproof lts compare --language ccs "a.(b.0 + c.0)" "a.b.0 + a.c.0"',
        "spanproof lts compare -h  # each action has its own options",
    ),
    "lts info": Brief("--language", "spanproof lts info model.ccs:System model.ccs:Spec"),
    "lts draw": Brief(
        "--states --output",
        "spanproof lts draw model.ccs:System -o states.svg",
        "spanproof lts minimise large.aut --relation branching -o minimal.svg",
    ),
    "lts explain": Brief(
        "--after",
        "spanproof lts explain model.ccs:System",
        'spanproof lts explain --language ccs "a.b.0 | c.0" --after a',
    ),
    "lts compare": Brief(
        "--relation --preorder --language",
        'spanproof lts compare --language ccs "a.(b.0 + c.0)" "a.b.0 + a.c.0"',
        "spanproof lts compare model.ccs:System model.ccs:Spec --relation weak",
        "spanproof lts compare model.csp:Impl model.csp:Spec --preorder weak-trace",
    ),
    "lts check": Brief(
        "--formula --witness --language",
        'spanproof lts check m.ccs:P --formula "D min= [-]ff or <->D"  # can deadlock',
        'spanproof lts check m.ccs:P --formula "S max= [bad]ff and [-]S"  # never bad',
    ),
    "lts play": Brief(
        "--relation --formula --as",
        'spanproof lts play --language ccs "a.(b.0 + c.0)" "a.b.0 + a.c.0"',
        'spanproof lts play model.ccs:System --formula "<a>[b]ff"',
    ),
    "lts minimise": Brief(
        "--relation --output",
        "spanproof lts minimise model.ccs:System --relation weak",
        "spanproof lts minimise large.aut --relation branching -o small.aut",
    ),
    "lts determinise": Brief(
        "--weak --output", "spanproof lts determinise model.ccs:System --weak -o traces.aut"
    ),
    "lts convert": Brief("--output", "spanproof lts convert model.csp:System -o system.aut"),
    "lts models": Brief(
        "--output",
        "spanproof lts models",
        "spanproof lts models philosophers.csp > dining.csp",
        "spanproof refine dining.csp",
    ),
}

_MACHINES: Final = {
    "run turing": Brief(
        "--input --max-steps --picture --traces",
        "spanproof run turing 1RB1LB_1LA1RZ",
        "spanproof run turing examples/machines/palindrome.yaml --input abba",
        "spanproof run turing 1RB1LB_1LA1RZ --picture tape.png --diagram states.svg",
        "spanproof run turing 1RB2LA1LC_0LA2RB1LB_1RZ1RA1RC --accelerate",
        "spanproof run turing examples/machines/copy.yaml --inputs 1..40 --complexity",
    ),
    "run universal": Brief(
        "--input --max-steps --encode",
        "spanproof run universal 1RB1LB_1LA1RZ",
        "spanproof run universal examples/machines/palindrome.yaml --input abba",
        "spanproof run universal 1RZ--- --encode",
    ),
    "run busy-beaver": Brief(
        "--max-steps --format",
        "spanproof run busy-beaver 3x2  # 4x2 takes minutes",
        "spanproof run busy-beaver 2x3 --format json",
    ),
    "run self-reference": Brief(
        "--timeout --traces",
        "spanproof run self-reference examples/machines/predicates.py:always",
    ),
    "run pram": Brief(
        "--model --size --output",
        "spanproof run pram prefix-sum",
        "spanproof run pram prefix-sum --model erew  # shows the conflict",
        "spanproof run pram prefix-sum-tree --size 4,16,64,256",
        "spanproof run pram odd-even-merge-sort -o sort.svg",
        "spanproof run pram examples/machines/broadcast.py:BROADCAST",
    ),
}

_OTHERS: Final = {
    "explain": Brief("", "spanproof explain pattern.n_plus_one", "spanproof explain deadlock"),
    "schema": Brief("", "spanproof schema > report.schema.json"),
    "help": Brief("", "spanproof help formats", "spanproof help run raft"),
    "completion": Brief(
        "",
        'eval "$(spanproof completion bash)"  # in ~/.bashrc',
        'eval "$(spanproof completion zsh)"   # in ~/.zshrc, after compinit',
        "spanproof completion fish > ~/.config/fish/completions/spanproof.fish",
    ),
}

BRIEFS: Final = _TRACES | _PROGRAMS | _STORES | _PROCESSES | _MACHINES | _OTHERS
