"""A gateway writes its health to Prometheus. The rules for many sites work on it, and each panel of their dashboard finds data."""

import json
import subprocess
import urllib.parse
import urllib.request

from gateways import Gateway, checkout, folder, free_port, start, until

deploy = checkout / "Deploy/monitoring"
subprocess.run(["promtool", "test", "rules", checkout / "Tests/Scripts/Monitoring/sites.test.yml"], check=True)
(folder / "prometheus.yml").write_text(json.dumps({"global": dict(evaluation_interval="1s"), "rule_files": [str(deploy / "sites.yml")]}))
address = f"127.0.0.1:{free_port()}"
options = ["--config.file=prometheus.yml", "--storage.tsdb.path=metrics", "--log.level=error", "--web.enable-remote-write-receiver"]
start("prometheus", *options, "--web.listen-address", address)
gateway = Gateway("north", f"""
    [site]
    name = "farm"
    shared_backend = true
    health = true
    health_interval = "10 s"
    [[upload]]
    name = "metrics"
    sink = "prometheus"
    url = "http://{address}/api/v1/write"
    tags = {{ Customer = "miller" }}
    [[upload]]
    name = "lost"
    sink = "http"
    url = "http://127.0.0.1:{free_port()}/"
    [[alarm]]
    name = "frost"
    series = "air/t"
    below = 2
    """)
gateway.send("air", t=1)


def labels(query):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{address}/api/v1/query?query=" + urllib.parse.quote(query)) as response:
        return [series["metric"] for series in json.load(response)["data"]["result"]]


for panel in json.loads((deploy / "grafana-sites.json").read_text())["panels"]:
    query = panel["targets"][0]["expr"]
    assert [found["site"] for found in until(f"{query} has data", lambda query=query: labels(query))] == ["farm"]
found = until("the reading has arrived", lambda: labels("sensor_t"))
assert found == [dict(__name__="sensor_t", Customer="miller", device="air", gateway="farm", metric="t", site="farm")], found
print("passed")
