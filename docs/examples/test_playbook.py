"""Example pytest tests for playbooks, run on the local machine and against a fake host."""

from raftfleet.transport.protocol import Exited

pytest_plugins = ["raftfleet.testing.fixtures"]


def test_the_greeting_is_written_once(fleet_project):
    project = fleet_project(
        {
            "hosts.yml": {"all": {"hosts": {"here": {"ansible_connection": "local"}}}},
            "play.yml": """
            - hosts: all
              gather_facts: false
              tasks:
                - name: Greet
                  copy: {content: hello, dest: "{{ playbook_dir }}/greeting"}
        """,
        }
    )
    first = project.run("play", "play.yml").check()
    assert first.recap["here"]["changed"] == 1
    assert (project.folder / "greeting").read_text() == "hello"
    again = project.run("play", "play.yml").check()
    assert again.recap["here"]["changed"] == 0


def test_many_lines_are_refused(fleet_project):
    project = fleet_project(
        {
            "hosts.yml": "all: {hosts: {far: {}}}",
            "play.yml": """
            - hosts: all
              gather_facts: false
              tasks:
                - name: Count
                  shell: wc -l < /var/log/big
                  register: counted
                  failed_when: counted.stdout | int > 1000
        """,
        }
    )
    far = project.fake("far")  # its commands succeed without output, unless `on` overrides that
    far.on("*wc -l*", Exited(status=0, stdout=b"1001\n"))
    ran = project.run("play", "play.yml").check(2)
    assert ran.results("Count", "far")[0].result["stdout"] == "1001"
    assert any("wc -l" in line for line in far.lines())
