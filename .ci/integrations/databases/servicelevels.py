"""Follows the guide to service levels from its access log to the alert in Prometheus."""

import re
import subprocess

import harness
import servers
from guides import NAME, consuming, expect_alert, save, snippet

GUIDE = "service-levels.md"


def write_alerts() -> str:
    """Runs the guide's spec on the guide's log, and returns the topic of the alerts."""
    topics = {name: f"{NAME}-{name}" for name in ("access-log", "routes-1m", "worst-routes", "failing-routes")}
    pipelines = {f"  {name}:\n": f"  {NAME}-{name}:\n" for name in ("routes", "worst", "failing")}
    harness.create_topics(list(topics.values()), 1, harness.FOR_EVER)
    writer = harness.producer()
    for line in snippet(GUIDE, "text", "/checkout", {}).splitlines():
        writer.produce(topics["access-log"], line)
    writer.flush()
    harness.run_to_end(save("service.yaml", snippet(GUIDE, "yaml", "pipelines:", topics | pipelines)))
    return topics["failing-routes"]


def check() -> None:
    servers.need("promtool:prometheus")
    port = servers.free_port()
    # The alert is written before Telegraf starts, so Telegraf has to read the topic from its beginning.
    replaced = {'"failing-routes"': f'"{write_alerts()}"', '"newest"': '"oldest"', ":9273": f"127.0.0.1:{port}"}
    config = snippet(GUIDE, "toml", "prometheus_client", consuming("service-levels") | replaced)
    metrics = f"http://127.0.0.1:{port}/metrics"
    with servers.telegraf("service-levels", config) as process:
        servers.await_port("service-levels", process, port)
        harness.until("the alert", lambda: "failing_bad_minutes{" in servers.ask(metrics))
        served = re.findall(r"^(failing_\S+) (\S+)$", servers.ask(metrics), re.MULTILINE)
    alert = {"exp_labels": {"route": "/checkout"}, "exp_annotations": {"summary": "/checkout has been failing for three minutes"}}
    expect_alert(GUIDE, "RouteFailing", served, "1m", alert)
    subprocess.run(["promtool", "check", "config", save("service-scrape.yaml", snippet(GUIDE, "yaml", "scrape_configs", {}))], check=True)
    print("ok  service levels: the rule fires for the checkout alone")
