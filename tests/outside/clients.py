"""Clients that generators make from the node's own /openapi.json, each used by a program that publishes one, publishes many and reads outcomes.

Each program (in generated/) gets the address, a key and a user, and prints what it was answered, as its generated types have it: the same for all.
"""

import json
import os
import pathlib
import shutil
import subprocess

import node
import tools

HERE = pathlib.Path(__file__).parent / "generated"
FOLDER = tools.FOLDER / "clients"
EXPECTED = {"one": "queued", "many": ["duplicate", "queued", "error"], "code": "different_engagement", "outcomes": ["published", "published"]}
# Where Debian's golang-gopkg-validator.v2-dev puts the one module that the Go client imports.
GO_MODULE = pathlib.Path("/usr/share/gocode/src/gopkg.in/validator.v2")


class Failed(Exception):
    pass


def call(command, timeout=300, **more):
    try:
        ran = subprocess.run([str(part) for part in command], capture_output=True, text=True, timeout=timeout, **more)
    except subprocess.TimeoutExpired as error:
        raise Failed(str(error)) from error
    if ran.returncode != 0:
        raise Failed(f"{' '.join(map(str, command))}: {(ran.stdout + ran.stderr)[-3000:]}")
    return ran.stdout


def python_client(document, folder):
    """openapi-python-client. It leaves out what it doesn't understand, with a warning, which is a failure here."""
    tool = tools.python_tool("openapi-python-client")
    config = folder / "config.yml"
    config.write_text("post_hooks: []\n")
    call([tool, "generate", "--path", document, "--output-path", folder / "engage_client", "--meta", "none", "--config", config, "--fail-on-warning"])
    return [tool.parent / "python", HERE / "python_client.py"]


def models(document, folder):
    """datamodel-code-generator: the types alone, for whichever HTTP client."""
    tool = more_tool("datamodel-codegen")
    call([tool, "--input", document, "--input-file-type", "openapi", "--output-model-type", "pydantic_v2.BaseModel", "--output", folder / "engage_models.py"])
    return [tool.parent / "python", HERE / "models.py"]


def openapi_generator(document, folder, language, *options):
    tool = more_tool("openapi-generator-cli")
    if shutil.which("java") is None:
        raise tools.Missing("openapi-generator needs java; hint: apt-get install default-jre-headless")
    call([tool, "generate", "--input-spec", document, "--generator-name", language, "--output", folder, *options])


def generator_python(document, folder):
    """openapi-generator, Python."""
    openapi_generator(document, folder, "python", "--package-name", "engage_client")
    return [more_tool("openapi-generator-cli").parent / "python", HERE / "generator_python.py"]


def generator_go(document, folder):
    """openapi-generator, Go. Its constants need the name of their type before them: several lists have the same words."""
    openapi_generator(document, folder, "go", "--package-name", "engage", "--git-user-id", "example", "--git-repo-id", "engage", "--additional-properties", "enumClassPrefix=true")
    shutil.copytree(HERE / "go", folder / "use")
    shutil.rmtree(folder / "test")
    env = {**os.environ, "GOFLAGS": "-mod=mod", "GOTOOLCHAIN": "local"}
    go = more_tool("go")
    if GO_MODULE.exists():
        module = shutil.copytree(GO_MODULE, folder / "validator", ignore=shutil.ignore_patterns("*_test.go"))
        (module / "go.mod").write_text("module gopkg.in/validator.v2\n")
        call([go, "mod", "edit", "-replace", f"gopkg.in/validator.v2={module}"], cwd=folder, env=env)
    try:
        call([go, "build", "-o", folder / "used", "./use"], cwd=folder, env=env)
    except Failed as failed:
        if "validator.v2" in str(failed) and not GO_MODULE.exists():
            raise tools.Missing(f"a module can't be had; hint: apt-get install golang-gopkg-validator.v2-dev; {failed}") from failed
        raise
    return [folder / "used"]


def typescript(document, folder):
    """openapi-typescript, with openapi-fetch."""
    if shutil.which("npm") is None:
        raise tools.Missing("openapi-typescript needs npm")
    for file in (HERE / "typescript").iterdir():
        shutil.copy(file, folder)
    try:
        call(["npm", "install", "--no-audit", "--no-fund", "--loglevel=error"], cwd=folder)
    except Failed as failed:
        raise tools.Missing(f"openapi-typescript can't be installed by npm: {failed}") from failed
    tools_of_js = folder / "node_modules" / ".bin"
    call([tools_of_js / "openapi-typescript", document, "--output", folder / "engage.d.ts"], cwd=folder)
    call([tools_of_js / "tsc", "--project", folder], cwd=folder)
    return ["node", folder / "use.js"]


def more_tool(name):
    return tools.python_tool(name, HERE / "requirements.txt")


ALL = [python_client, models, generator_python, generator_go, typescript]


def run(generators):
    failures, kept = [], []
    with node.started() as to:
        # Later than the node, which makes the folder above it.
        shutil.rmtree(FOLDER, ignore_errors=True)
        FOLDER.mkdir(parents=True)
        document = FOLDER / "openapi.json"
        document.write_bytes(to.call("GET", "/openapi.json")[1])
        for generate in generators:
            name = generate.__name__.replace("_", "-")
            folder = FOLDER / name
            folder.mkdir()
            try:
                used = call([*generate(document, folder), to.url, node.KEY, name], timeout=30, env={**os.environ, "PYTHONPATH": str(folder)})
            except tools.Missing as missing:
                # One that is missing says nothing of the others; all of them are a matter of the run.
                if len(generators) == 1:
                    raise
                print(f"SKIPPED clients, {name}: {missing}", flush=True)
                continue
            except Failed as failed:
                failures.append(f"{name}: {failed}")
                continue
            if json.loads(used) == EXPECTED:
                kept.append(name)
            else:
                failures.append(f"{name}: it was answered {used.strip()}, not {json.dumps(EXPECTED)}")
    print(f"clients: {len(kept)} of {len(generators)} generated, compiled and used: {', '.join(kept)}")
    return failures
