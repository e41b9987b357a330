"""Tables of the results: medians over the rounds, the range of the main figure, and its ratio to engage's.

Every run counts. A run that fails has the worst possible value for each figure: 0 for a rate, and `inf` for the others.
"""

import math
import statistics

import calm


def number(value):
    """As many digits as mean something."""
    if value is None:
        return ""
    if abs(value) >= 100 or value == int(value):
        return f"{value:,.0f}"
    return f"{value:.1f}" if abs(value) >= 10 else f"{value:.2f}" if abs(value) >= 1 else f"{value:.3f}"


def of(name, runs):
    """Returns all runs of a job on a server."""
    return [run for run in runs if (run["job"], run["server"]) == name]


def failure(run):
    """Returns the reason why a run failed, or an empty string. A run that violates a guarantee has failed too."""
    return run.get("failed") or "; ".join(run["broken"])


def is_disturbed(run):
    return run.get("others", 0) > calm.OTHERS_MAX


def values(runs, key):
    """Returns a figure's value in every run. A run that failed or lacks the figure has the worst value."""
    worst = 0 if key.endswith("_per_second") else math.inf
    return [worst if failure(run) or run["figures"].get(key) is None else run["figures"][key] for run in runs]


def median(runs, key):
    """Returns None for a figure that no run reports, because some figures apply only to some servers."""
    is_reported = any(run.get("figures", {}).get(key) is not None for run in runs)
    return statistics.median(values(runs, key)) if is_reported else None


def rows(name, job, runs, labels):
    """A row for each server of a job."""
    main = job.figures[0][0]
    engage = median(of((name, "engage"), runs), main)
    for server in job.who:
        mine = of((name, server), runs)
        if not mine:
            continue
        label = labels[server] + (f" ({mine[0]['users']:,} users)" if mine[0]["users"] != job.users else "")
        results = values(mine, main)
        middle = statistics.median(results)
        spread = f" ({number(min(results))}–{number(max(results))})" if len(results) > 1 else ""
        ratio = f"{middle / engage:.2f}" if engage and math.isfinite(engage) else ""
        counts = str(len(mine))
        if disturbed := sum(map(is_disturbed, mine)):
            counts += f", {disturbed} disturbed"
        if failures := [failure(run) for run in mine if failure(run)]:
            counts += f", {len(failures)} failed: {' '.join(failures[0].split())}"
        yield [label, number(middle) + spread, ratio, counts, *(number(median(mine, key)) for key, _ in job.figures[1:])]


def markdown(jobs, runs, labels):
    """All of it, a table for each job."""
    lines = []
    for name, job in jobs.items():
        told = list(rows(name, job, runs, labels))
        if not told:
            continue
        head = [job.title, job.figures[0][1], "× engage", "runs"]
        head += [label for _, label in job.figures[1:]]
        lines += ["", "| " + " | ".join(head) + " |", "|" + "---|" * len(head)]
        lines += ["| " + " | ".join(cells) + " |" for cells in told]
    return "\n".join(lines).strip()
