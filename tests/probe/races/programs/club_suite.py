"""The club's own suite, run as Django's runner does: it never commits, and drops its database."""

import sys
import unittest
from unittest import mock

import served_club as club
from django.db import connection
from django.test import TestCase


class Members(TestCase):
    @classmethod
    def setUpTestData(cls):
        club.make_rows()

    def test_edits(self):
        assert self.client.post("/members/1/name", {"name": "second"}).status_code == 200
        assert self.client.post("/members/1/password", {"password": "new"}).status_code == 200
        assert club.Member.objects.values_list("name", "password").get(pk=1) == ("second", "new")

    async def test_visit(self):
        assert (await self.async_client.post("/members/1/visits")).status_code == 200

    def test_a_mock_that_races(self):
        def add_once(name):
            if not club.Locker.objects.filter(name=name).exists():
                club.Locker.objects.create(name=name)

        with mock.patch.object(club.Locker.objects, "get_or_create", side_effect=add_once):
            assert self.client.post("/lockers", {"name": "blue"}).status_code == 200


if __name__ == "__main__":
    name = connection.settings_dict["NAME"]
    connection.creation.create_test_db(verbosity=0)
    club.make_tables()
    result = unittest.main(exit=False).result
    connection.creation.destroy_test_db(name, verbosity=0)
    sys.exit(not result.wasSuccessful())
