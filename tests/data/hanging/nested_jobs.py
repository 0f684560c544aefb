"""A job waits for another that its executor has no worker for."""

from concurrent.futures import ThreadPoolExecutor

pool = ThreadPoolExecutor(1, thread_name_prefix="pool")


def thumbnail():
    return "small"


def gallery():
    return pool.submit(thumbnail).result()


pool.submit(gallery).result()
