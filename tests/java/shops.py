"""Copies of the program in `shop`, and the tools that build and run them."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest
from tests.languages.recording import PATIENCE_S
from tests.support.server import clean_environment

SOURCE = Path(__file__).parent / "shop"
BOOT = {3: "3.5.16", 4: "4.1.3"}
OLDER_AGENT = "io.opentelemetry.javaagent:opentelemetry-javaagent:2.25.0"
QUICK = "-XX:TieredStopAtLevel=1"
# `dev` sets these too, but a test must not depend on that to stay off the network.
NO_CLOUD = {f"OTEL_RESOURCE_PROVIDERS_{one}_ENABLED": "false" for one in ("AWS", "AZURE", "GCP")}
OUTPUTS = {"target", "build", ".gradle"}


def require(name):
    """Return the path in SPANPROOF_TEST_`name`: the home of JDK17 or JDK25, or GRADLE's program."""
    if not (path := os.environ.get(f"SPANPROOF_TEST_{name}")):
        pytest.skip(f"needs SPANPROOF_TEST_{name}; .ci/run --all java sets it")
    return Path(path)


def choose_java(version):
    """Return the variables by which every tool takes this JDK."""
    home = require(f"JDK{version}")
    path = f"{home / 'bin'}{os.pathsep}{os.environ['PATH']}"
    return {"JAVA_HOME": str(home), "PATH": path, "JAVA_TOOL_OPTIONS": QUICK, **NO_CLOUD}


def run_tool(folder, *command, java=17):
    """Run it without `dev`."""
    ended = subprocess.run(
        command,
        cwd=folder,
        env=clean_environment() | choose_java(java),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=PATIENCE_S,
        check=False,
    )
    assert ended.returncode == 0, ended.stdout + ended.stderr


def fetch_artifact(artifact, folder):
    goal = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy"
    run_tool(folder, "mvn", "-B", "-q", goal, f"-Dartifact={artifact}", "-DoutputDirectory=.")
    return folder / "{1}-{2}.jar".format(*artifact.split(":"))


class Shop:
    """A copy in `parent`/shop, for this major version of Spring Boot."""

    def __init__(self, parent, boot):
        self.folder = shutil.copytree(SOURCE, parent / "shop")
        self.edit("pom.xml", BOOT[3], BOOT[boot])
        # By this option, `ps` shows which daemons are those of this copy.
        properties = f"boot.version={BOOT[boot]}\norg.gradle.jvmargs=-Dshop={self.folder}\n"
        (self.folder / "gradle.properties").write_text(properties)

    def edit(self, name, old, new):
        source = (self.folder / name).read_text("utf-8")
        assert old in source
        (self.folder / name).write_text(source.replace(old, new, 1), "utf-8")

    def find(self, marker):
        """Return the file and the number of the one line whose comment is like `// load: jdbc`."""
        role, _, name = marker.partition(": ")
        (place,) = (
            (str(path), number)
            for path in self.folder.glob("*/src/**/*.java")
            for number, line in enumerate(path.read_text("utf-8").splitlines(), 1)
            if line.endswith(f": {name}") and role in line.rpartition("// ")[2].partition(":")[0]
        )
        return place

    def package(self):
        run_tool(self.folder, "mvn", "-B", "-q", "-Dmaven.test.skip", "package")
        return self

    def add_maven_wrapper(self):
        goal = "org.apache.maven.plugins:maven-wrapper-plugin:3.3.4:wrapper"
        run_tool(self.folder, "mvn", "-B", "-q", "-N", goal, "-Dmaven=3.9.16")

    def add_gradle_wrapper(self):
        """Its distribution is a copy of the installed one, and is unpacked beside the project."""
        gradle, parent = require("GRADLE").resolve(), self.folder.parent
        home = gradle.parent.parent
        archive = shutil.make_archive(parent / "gradle", "zip", home.parent, home.name)
        (empty := parent / "empty").mkdir()
        (empty / "settings.gradle").touch()
        url = f"--gradle-distribution-url={Path(archive).as_uri()}"
        run_tool(empty, gradle, "--no-daemon", "wrapper", url)
        shutil.copy(empty / "gradlew", self.folder)
        shutil.copytree(empty / "gradle", self.folder / "gradle")
        for key in ("distribution", "zipStore"):
            name = "gradle/wrapper/gradle-wrapper.properties"
            self.edit(name, f"{key}Base=GRADLE_USER_HOME", f"{key}Base=PROJECT")
            self.edit(name, f"{key}Path=wrapper/dists", f"{key}Path=../dists")

    def add_agent_to_pom(self, agent):
        option = f"<spring-boot.run.jvmArguments>-javaagent:{agent}</spring-boot.run.jvmArguments>"
        self.edit("web/pom.xml", "</properties>", f"{option}</properties>")

    def read_files(self, ignored=()):
        """Return what each file holds, and None for each folder, outside of the ignored ones."""
        names = (path.relative_to(self.folder) for path in self.folder.rglob("*"))
        paths = (self.folder / name for name in names if not {*name.parts} & {*ignored})
        return {path: path.read_bytes() if path.is_file() else None for path in paths}

    def list_processes(self):
        """Return the command lines that name this copy."""
        lines = subprocess.check_output(["ps", "-A", "-ww", "-o", "args="], text=True).splitlines()
        return [line for line in lines if str(self.folder) in line]
