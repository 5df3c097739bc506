"""Prometheus scrapes a gateway with token and TLS. Each panel of the dashboard finds data, and each alert its metrics."""

import http.client
import json
import re
import subprocess
import urllib.parse

from gateways import SECURE, Broker, Gateway, checkout, folder, free_port, start, until

deploy = checkout / "Deploy/monitoring"
subprocess.run(["promtool", "test", "rules", checkout / "Tests/Scripts/Monitoring/alerts.test.yml"], check=True)
gateway = Gateway("north", SECURE + Broker().toml + f"""
    [cluster]
    listen = "127.0.0.1:{free_port()}"
    [[upload]]
    name = "archive"
    sink = "file"
    path = "archive.jsonl"
    """)
gateway.send("tank", level=1)
job = dict(
    job_name="covey", scrape_interval="2s", scheme="https", tls_config=dict(ca_file="cert.pem"),
    authorization=dict(credentials_file="read"), static_configs=[dict(targets=[f"127.0.0.1:{gateway.port}"])],
)
(folder / "prometheus.yml").write_text(json.dumps(dict(scrape_configs=[job], rule_files=[str(deploy / "alerts.yml")])))
address = f"127.0.0.1:{free_port()}"
start("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=metrics", "--log.level=error", "--web.listen-address", address)


def has_data(query):
    connection = http.client.HTTPConnection(address)
    connection.request("GET", "/api/v1/query?query=" + urllib.parse.quote(query.replace("$__rate_interval", "5m")))
    response = connection.getresponse()
    assert response.status != 400, query
    return response.status == 200 and json.load(response)["data"]["result"]


panels = json.loads((deploy / "grafana-dashboard.json").read_text())["panels"]
for query in [panel["targets"][0]["expr"] for panel in panels] + re.findall(r"covey_\w+", (deploy / "alerts.yml").read_text()):
    until(f"{query} has data", lambda: has_data(query))
print("passed")
