"""Loops in Django REST framework, on the models of django_shelf.py."""

import json
import sys

from django.urls import path
from django_shelf import Book, Tag, fill, urlpatterns, visit_all
from rest_framework import generics, serializers


class BookFields(serializers.ModelSerializer):
    author = serializers.StringRelatedField()

    class Meta:
        model, fields = Book, ("author", "tags")


class TagFields(serializers.Serializer):
    book_set = BookFields(many=True)


class Books(generics.ListAPIView):
    queryset = Book.objects.order_by("id")  # fix: books
    serializer_class = BookFields


class OneTag(generics.RetrieveAPIView):
    serializer_class = TagFields

    def get_queryset(self):
        return Tag.objects.exclude(name="")  # fix: tag


urlpatterns += [path("books", Books.as_view()), path("tag", OneTag.as_view(), {"pk": 1})]
fill()
json.dump(visit_all(("books", "tag")), sys.stdout)
