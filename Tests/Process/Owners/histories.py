"""Seeded histories of an application with one lasting fault among good changes."""

import dataclasses
import random

from objects import deployment, make, service

# By setting: the good value, the fault, an attempted fix that fails too, and the object that shows it.
FAULTS = {
    "selector": ("web", "www", "wep", "services"),
    "port": ("http", "htp", "html", "services"),
    "config": ("settings", "setings", "settngs", "deployments"),
    "system": ("linux", "linus", "minix", "deployments"),
}


@dataclasses.dataclass
class Step:
    """One commit or upgrade."""

    changes: dict
    is_good: bool = True
    # Whether a sync follows. Helm applies every step.
    is_synced: bool = True


def initial_settings():
    return {name: values[0] for name, values in FAULTS.items()} | {"version": 1}


def draw(seed):
    """Returns the faulty setting, and the steps after the installation."""
    chance = random.Random(seed)
    fault = chance.choice(sorted(FAULTS))

    def good(index):
        kind = chance.choice(["version", "version", "note", "claim", "database", "decoy", "invalid"])
        value = {"version": index + 2, "decoy": fault}.get(kind, True)
        return Step({kind if kind in ("version", "decoy", "invalid") else f"{kind}{index}": value})

    steps = [good(index) for index in range(chance.randint(1, 3))]
    # One bad change in twelve also brings data, so that no command may undo it.
    steps.append(Step({fault: FAULTS[fault][1]} | ({"claim9": True} if chance.random() < 1 / 12 else {}), False))
    later = [good(index) for index in range(4, 4 + chance.randint(0, 2))]
    if chance.random() < 0.4:
        later.insert(chance.randint(0, len(later)), Step({fault: FAULTS[fault][2]}, False))
    steps += later
    for step in steps[:-1]:
        step.is_synced = chance.random() < 0.5
    return fault, steps


def adds_data(step):
    return any(name.startswith(("claim", "database")) for name in step.changes)


def render(settings):
    """Returns the objects of some settings, by file name."""
    ports = [{"name": "http", "port": 80, "targetPort": settings["port"]}]
    objects = [
        make("ConfigMap", "settings", data={"version": str(settings["version"])}),
        service(app=settings["selector"], ports=ports),
        deployment(
            container={"envFrom": [{"configMapRef": {"name": settings["config"]}}]},
            nodeSelector={"kubernetes.io/os": settings["system"]},
        ),
    ]
    storage = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    for name in settings:
        if name.startswith("note"):
            objects.append(make("ConfigMap", name, data={"text": name}))
        elif name.startswith("claim"):
            objects.append(make("PersistentVolumeClaim", name, storage))
        elif name.startswith("database"):
            database = deployment(name, kind="StatefulSet")
            database["spec"] |= {
                "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"},
                "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": storage}],
            }
            objects.append(database)
        elif name == "invalid":
            objects.append(make("PodTemplate", "invalid", template={"spec": {"containers": []}}))
    return {f"{each['kind'].lower()}-{each['metadata']['name']}.json": each for each in objects}
