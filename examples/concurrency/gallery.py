"""Builds photo galleries with a pool of threads, and hangs once there are enough of them."""

import threading
from concurrent.futures import ThreadPoolExecutor

pool = ThreadPoolExecutor(2, thread_name_prefix="pool")
both_begun = threading.Barrier(2)  # in real life, load does this


def thumbnail(photo: str) -> str:
    return f"small {photo}"


def gallery(album: str) -> str:
    both_begun.wait()
    cover = pool.submit(thumbnail, f"{album}.jpg").result()
    return f"{album}: {cover}"


for page in pool.map(gallery, ["holiday", "wedding"]):
    print(page)
