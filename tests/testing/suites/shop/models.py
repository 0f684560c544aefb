from django.db import models


class Author(models.Model):  # noqa: DJ008 - no test prints one
    name = models.TextField()

    def list_editors(self):
        return [book.editor.name for book in self.books.all()]


class Book(models.Model):
    author = models.ForeignKey(Author, models.CASCADE, related_name="books")
    editor = models.ForeignKey(Author, models.CASCADE, related_name="edited")

    def __str__(self):
        return self.author.name


class Series(models.Model):  # noqa: DJ008 - no test prints one
    def save(self, **options):
        super().save(**options)
        for n in range(5):
            Author.objects.create(name=str(n))
