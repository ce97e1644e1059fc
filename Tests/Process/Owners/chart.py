"""A Helm chart whose value `selector` can break its Service."""

import json
import pathlib

from manifests import web, with_metadata
from objects import make

PASSWORD = "correct-horse-battery"


def write_chart(sandbox, version):
    """Returns the directory of this version of the chart `shop`."""
    directory = pathlib.Path(sandbox.directory, f"shop-{version}")
    (directory / "templates").mkdir(parents=True)
    (directory / "Chart.yaml").write_text(f"apiVersion: v2\nname: shop\nversion: {version}\n")
    (directory / "values.yaml").write_text(f"selector: web\nversion: 1\npassword: {PASSWORD}\n")
    labels = {"helm.sh/chart": "{{ .Chart.Name }}-{{ .Chart.Version }}"}
    secret = make("Secret", "login", data={"password": "{{ .Values.password | b64enc }}"})
    for each in [*web("{{ .Values.selector }}", version="{{ .Values.version }}"), secret]:
        text = json.dumps(with_metadata(each, labels=labels), indent=2)
        (directory / f"templates/{each['kind'].lower()}.yaml").write_text(text)
    return str(directory)
