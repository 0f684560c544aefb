"""Views for the depot of `served_jobs` that send a job of RQ only if it does not exist yet."""

import redis
import rq
import served_jobs
from django.http import HttpResponse
from django.urls import path
from served_jobs import BROKER, Parcel, rq_announce

queue = rq.Queue(connection=redis.Redis.from_url(BROKER))


def unique(_request):
    """Only one request gets to the update, so none is lost."""
    parcel = Parcel.objects.get(pk=1)
    try:
        queue.enqueue(rq_announce, job_id="unique-1", unique=True)
    except rq.exceptions.DuplicateJobError:
        return HttpResponse(status=409)
    parcel.n_scans += 1
    parcel.save(update_fields=["n_scans"])
    return HttpResponse()


def anew(_request):
    job = queue.enqueue(rq_announce, job_id="anew-1")
    assert rq.job.Job.fetch_many([job.id, "none"], queue.connection) == [job, None]
    own = queue.enqueue(rq_announce)
    own.delete()
    assert not queue.fetch_job(own.id)
    return HttpResponse()


def fetch(_request):
    if queue.fetch_job("fetch-1"):
        return HttpResponse(status=409)
    queue.enqueue(rq_announce, job_id="fetch-1")
    return HttpResponse()


def exists(_request):
    job_id = f"exists-{Parcel.objects.get(pk=2).pk}"
    if not rq.job.Job.exists(job_id, queue.connection):
        queue.enqueue(rq_announce, job_id=job_id)
    return HttpResponse()


def remembered(_request):
    """The id is one that RQ has made."""
    if queue.fetch_job(Parcel.objects.get(pk=3).name.replace(" ", "-")):
        return HttpResponse(status=409)
    Parcel.objects.filter(pk=3).update(name=queue.enqueue(rq_announce).id)
    return HttpResponse()


VIEWS = unique, anew, fetch, exists, remembered
served_jobs.urlpatterns += [path(view.__name__, view) for view in VIEWS]
served_jobs.main()
