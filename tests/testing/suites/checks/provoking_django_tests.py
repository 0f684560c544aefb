from shop.models import Book

from checks import shop_tests


class Healthy(shop_tests.Filled):
    def test_missing(self):
        assert self.client.get("/nowhere").status_code == 404

    def test_crash(self):
        self.client.raise_request_exception = False
        for _ in range(3):
            assert self.client.get("/crash").status_code == 500

    def test_exception(self):
        with self.assertRaises(Book.DoesNotExist):  # noqa: PT027 - Django's runner has it too
            self.client.get("/crash")

    def test_slow(self):
        for _ in range(2):  # the first request of a route is excused anyway
            assert self.client.get("/slow").status_code == 200


class Faulty(shop_tests.Filled):
    def test_loop(self):
        assert self.client.get("/authors").status_code == 200
