"""Scripts for old Python versions can be converted concurrently."""

from __future__ import annotations

import gc
import time
from concurrent.futures import ThreadPoolExecutor

from raftfleet.transport.old_python import for_old_python


def test_threads_make_programs_at_the_same_time() -> None:
    """Python 3.11.2 fails if garbage collection lets a second thread parse at the same time."""
    programs = [f"number = {number}\n" + "print([1, (2, [3])])\n" * 50 for number in range(4)]

    def let_others_run(*_: object) -> None:
        time.sleep(0)

    often = gc.get_threshold()
    gc.callbacks.append(let_others_run)
    gc.set_threshold(10)
    try:
        with ThreadPoolExecutor(len(programs)) as threads:
            made = list(threads.map(for_old_python, programs))
    finally:
        gc.set_threshold(*often)
        gc.callbacks.remove(let_others_run)
    assert [text.partition("\n")[0] for text in made] == [f"number = {n}" for n in range(4)]


def test_f_strings_are_replaced_by_calls_with_the_same_result() -> None:
    program = """text = f"{{{'a'!r:>{2 + 3}}}} {1.5:.2f} {f'{7}'}" """
    converted = for_old_python(program)
    assert 'f"' not in converted
    assert "f'{" not in converted
    names: dict[str, object] = {}
    exec(converted, names)
    assert names["text"] == "{  'a'} 1.50 7"
