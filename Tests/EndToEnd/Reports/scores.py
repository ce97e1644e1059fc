"""The report of a run, and the published counts that it must reach."""

# The counts of a whole run, by set and line: (server, recording), or one count for a line with one column.
THRESHOLDS = {
    "cases": {"named": (28, 28), "innocent": (0, 0), "healthy": (0, 0), "plan": (28,), "safe": (2,), "check": (27,)},
    "incidents": {
        "named": (29, 28),
        "first": (26, 25),
        "across": (9, 8),
        "delayed": (8, 8),
        "innocent": (1, 1),
        "healthy": (0, 0),
        "plan": (9,),
        "safe": (0,),
    },
}
# The lines whose threshold is a maximum.
MISTAKES = {"innocent", "healthy", "safe"}
LOGS = ("server", "recording")


def per_log(test, field="offers"):
    """Returns a test of a result for each log, from a test of the offers and the guilty revisions."""
    return [lambda result, log=log: test(result[log][field], result[log]["guilty"]) for log in LOGS]


def lines(proved):
    """Returns each line's key in THRESHOLDS, its title, its results, and a test for each column."""

    def having(results, **labels):
        return [result for result in results if labels.items() <= result.items()]

    safe, caused = having(proved, outage=False), having(proved, lasting=True, explained=True)
    across, delayed = having(caused, group="across"), having(caused, group="delayed")
    first = per_log(lambda offers, guilty: bool(offers) and offers[0] in guilty)
    named = per_log(lambda answers, guilty: any(answer in guilty for answer in answers), "named")
    offered = per_log(lambda offers, guilty: any(offer in guilty for offer in offers))
    innocent = per_log(lambda offers, guilty: any(offer not in guilty for offer in offers))
    latest = [lambda result: result["latest_edit"] in result["server"]["guilty"]]
    plan, check = [lambda result: result["plan"] == 2], [lambda result: result["check"] == 2]
    return [
        ("named", "Guilty change is the answer", caused, named),
        ("first", "Guilty change is the first offer", caused, first),
        ("across", "  across services", across, first),
        ("delayed", "  delayed", delayed, first),
        (None, "Guilty change is the namespace's latest edit by a person", caused, latest),
        (None, "  across services", across, latest),
        (None, "  delayed", delayed, latest),
        ("offered", "Lasting knowable outages for which why offers the undo", having(caused, knowable=True), offered),
        ("innocent", "Outages in which an innocent change is offered", having(proved, lasting=True), innocent),
        (None, "  that no API change explains", having(proved, explained=False), innocent),
        ("healthy", "Healthy victims with an offer", safe, innocent),
        ("plan", "Knowable outages that fail the plan", having(proved, knowable=True), plan),
        ("safe", "Safe changes that fail the plan", safe, plan),
        ("check", "Lasting visible outages that check reports", having(proved, lasting=True, visible=True), check),
    ]


def report_proofs(results):
    proved = [r for r in results if r["proved"]]
    outages = sum(r["outage"] for r in proved)
    print(f"\nProved: {len(proved)} of {len(results)} ({outages} outages, {len(proved) - outages} safe changes)")
    for title, group in (
        ("Not proved, not counted", [r for r in results if not r["proved"]]),
        ("plan exited with neither 0 nor 2", [r for r in proved if r.get("plan", 0) not in (0, 2)]),
        ("check did not exit with 0 before the change", [r for r in proved if r.get("check_before", 0)]),
        ("why did not exit with 0", [r for r in proved if any(r[log]["exit"] for log in LOGS if log in r)]),
    ):
        if group:
            print(f"{title}: {' '.join(r['name'] for r in group)}")


def report_scores(results, thresholds):
    """Prints the counts, and returns a message for each one that is worse than its threshold."""
    shortfalls = []
    print(f"{'':57}" + "".join(f"{log:>14}" for log in LOGS))
    for key, title, group, tests in lines([r for r in results if r["proved"]]):
        counts = [sum(map(test, group)) for test in tests]
        if group:
            print(f"{title:57}" + "".join(f"{n}/{len(group)} ({n / len(group):.0%})".rjust(14) for n in counts))
        for log, count, threshold in zip(LOGS, counts, thresholds.get(key, ()), strict=False):
            if count > threshold if key in MISTAKES else count < threshold:
                shortfalls.append(f"{title.strip()} ({log}): {count} is worse than the published {threshold}.")
    return shortfalls
