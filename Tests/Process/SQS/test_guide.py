"""Runs the examples of docs/guide/sqs.md."""

import re
import sys

import kit


def blocks(language):
    return re.findall(rf"(?ms)^```{language}\n(.*?)^```", (kit.PROJECT / "docs/guide/sqs.md").read_text())


def test_the_examples_work(cluster, tmp_path):
    (setup, commands), (program, tasks) = blocks("sh"), blocks("python")
    stormo = f'stormo() {{ "{kit.BINARY}" "$@" --seeds {cluster.seeds}; }}\n'
    variables = dict(line.split("=", 1) for line in kit.run("bash", "-ec", f"{stormo}{setup}env | grep ^AWS_").splitlines())
    environment = kit.ENVIRONMENT | variables | {"PYTHONPATH": str(tmp_path)}
    # A gateway that knows a later key knows the guide's too.
    cluster.create_key("after-the-guide", "--role", "client")
    assert '"Body": "hello"' in kit.run("bash", "-ec", f'aws() {{ python -m awscli "$@"; }}\n{commands}', env=environment)
    assert kit.run(sys.executable, "-c", program, env=environment) == "paid\n"
    (tmp_path / "tasks.py").write_text(tasks)
    worker = kit.Process([sys.executable, "-m", "celery", "-A", "tasks", "worker", "-c", "1"], tmp_path / "worker.log", **environment)
    try:
        kit.run(sys.executable, "-c", "import tasks; tasks.greet.delay('Ada')", env=environment)
        kit.eventually(lambda: "Hello, Ada" in worker.log.read_text())
    finally:
        worker.kill()
