"""What spanproof gets wrong about the shop today. Each is an expected failure in its tests."""

NOT_NAMED = {
    "time-zone": "six pairs of clocks are reported, not the one host or its time zone",
    "crash": "no check follows failed calls back to their origin",
    "overflow": "no check follows failed calls back to their origin",
    "replicas": "replicas under one name are taken for one clock",
    "twice": "the copies are counted under 'normalised', but no finding names the service",
}
FALSE_ERROR = {
    "replicas": "the stock is called not linearizable, by the times of two different clocks",
    "page-load": "a page load that starts before its parent is called impossible",
}
