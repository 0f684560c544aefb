"""Secrets in statements are hidden by their column or their looks, and other values stay."""

import base64
import json
import random
import re
import string

import pytest

from spanproof.findings.credentials import hide_credentials, hide_value
from spanproof.findings.secret_words import Secrecy, judge_column
from spanproof.findings.statement_secrets import name_secret, unify_values
from spanproof.probe.random_strings import find_random
from spanproof.probe.statements import read_statement

RANDOM = "q7Zt0XkP3vB9mW2cJ8nR5yL1dF6hG4sA"
# What stands between « and » must be hidden, and nothing else.
STATEMENTS = [
    """UPDATE "users" SET "api_token"='«plum-Tree»',"name"='ann' WHERE "id" = 1001""",
    "update `users` set `users`.`client_secret`\n\t=\n'«plum»' where `id` = 1001",
    "SELECT * FROM [dbo].[Users] AS [u] WHERE [u].[PasswordHash] <> N'«plum»' AND [a] = N'b'",
    "SELECT 1 FROM users u WHERE '«plum»' = u.hashed_password OR name = 'ann'",
    "SELECT 1 FROM t WHERE session_key NOT LIKE '«plum%»' AND name LIKE 'a%'",
    "SELECT 1 FROM t WHERE apiKey IN ('«plum»', '«pear»') AND id IN ('a', 'b')",
    "SELECT 1 FROM t WHERE token = ANY(ARRAY['«plum»','«pear»']) ORDER BY 'a'",
    "SELECT 1 FROM t WHERE token IS NOT DISTINCT FROM '«plum»' LIMIT 1000000",
    "SELECT 1 FROM t WHERE lower((t.token)::text) = lower(CAST('«plum»' AS text)) AND a = 'b'",
    "SELECT 1 FROM t WHERE token COLLATE nocase = BINARY '«plum»' AND a = 'b'",
    "SELECT 1 FROM t WHERE crypt('«plum»', pw) = pw AND a = 'b'",
    "SELECT 1 FROM t WHERE data->>'token' = '«plum»' AND data->>'name' = 'ann'",
    "SELECT 1 FROM t WHERE (name, token) IN (('ann', '«plum»'), ('bob', '«pear»'))",
    "UPDATE t SET (name, secret) = ('ann', '«plum»'), city = 'Rome'",
    "UPDATE t SET (name, secret) = ROW('ann', '«plum»')",
    "UPDATE t SET secret = '«pl»' || '«um»', city = 'Rome'",
    "UPDATE t SET secret = CASE WHEN (a = 'x') THEN '«plum»' ELSE '«pear»' END, city = 'Rome'",
    "UPDATE t SET secret = E'«pl\\'um»'",
    "UPDATE t SET dir = 'C:\\', secret = '«plum»'",
    "UPDATE t SET name = 'O\\'Hara', secret = '«plum»'",
    "UPDATE t SET secret = X'«0a1b»', token = _binary'«plum»', api_key = _utf8mb4 '«pear»'",
    "UPDATE t SET secret = $$«it's»$$, token = $a$«pl$$um»$a$, name = $$ann$$",
    'UPDATE `users` SET `api_token`="«plum»",`name`="ann" WHERE `id` = 1',
    "UPDATE t SET pin = «1234», secret = 1, age = 1234, token = «0xA1B2C3D4»",
    "UPDATE t /* it's ann */ SET secret /* a */ = -- b's\n '«plum»', name = 'ann'",
    "SELECT 1 /* token = '«plum»' */",
    "UPDATE t SET name = 'ann', secret = '«plum and the re»",
    "INSERT INTO t (name, password, city) VALUES ('a,(', '«it''s, )»', 'b'), ('c', '«pear»', 'd')",
    "INSERT INTO t(at,pin,n)VALUES(f(1,g(2,3)),«4321»,5678)",
    'INSERT INTO `t` (`name`,`password`) VALUES ("ann","«my_secret»") RETURNING `id`',
    "INSERT INTO \"t\" (\"name\", \"token\") VALUES ('ann', md5(concat('«a»', '«b»')))",
    "INSERT INTO t (name, token) VALUES ('ann', '«plum»'), ('bob', '«pe»",
    "INSERT INTO t (name, token) VALUE ('ann', '«plum»'), ('bob', '«pear»')",
    "INSERT INTO t AS a (name, token) OVERRIDING SYSTEM VALUE VALUES ('ann', '«plum»')",
    "INSERT INTO [t] ([a], [Token]) OUTPUT INSERTED.[Id], INSERTED.[b] VALUES (N'a', N'«plum»')",
    "REPLACE INTO t (name, token) VALUES ('ann', '«plum»')",
    "INSERT OR REPLACE INTO t (name, token) VALUES ('ann', '«plum»')",
    "INSERT INTO t SET name = 'ann', token = '«plum»'",
    "INSERT INTO t (a, token) SELECT 'a', '«plum»' UNION ALL SELECT 'b', '«pear»' WHERE c = 'd'",
    "INSERT INTO t (a, token) (SELECT 'a', '«plum»')",
    "INSERT INTO t (a, token) SELECT * FROM UNNEST(ARRAY['a', 'b'], ARRAY['«plum»', '«pear»'])",
    "INSERT INTO t (a) VALUES ('a') ON CONFLICT (a) DO UPDATE SET token = '«plum»'",
    "INSERT INTO t (a, pw) VALUES ('a', '«b»') ON DUPLICATE KEY UPDATE pw = '«plum»', a = 'c'",
    "INSERT INTO t (a, token) VALUES ('a', '«b»'); INSERT INTO u (c, d) VALUES ('e', 'f')",
    "MERGE INTO t USING u ON a = b WHEN NOT MATCHED THEN INSERT (a, token) VALUES ('a', '«plum»')",
    "MERGE INTO t USING (VALUES ('a', '«plum»')) AS s (a, token) ON t.a = s.a",
    "MERGE INTO t USING (SELECT 'a' AS a, '«plum»' AS token) s ON t.a = s.a",
    "WITH s (a, token) AS (VALUES ('a', '«plum»')) SELECT 'b', 'c' FROM s",
    """UPDATE t SET data = '{"name": "ann", "apiToken": "«plum»"}'""",
    "DO $$ BEGIN UPDATE t SET token = '«plum»'; END $$",
    "EXECUTE 'UPDATE t SET name = ''ann'', token = ''«plum»'''",
    "CREATE USER ann IDENTIFIED WITH caching_sha2_password BY '«plum»'",
    "SELECT 1 FROM tokens WHERE code = '«k3Jd92mQx7»' AND access = 'read' AND user_id = 1234567",
    f"SELECT 1 FROM t WHERE a = '«{RANDOM}»' AND b = 'https://a.example/reset/«{RANDOM}»'",
    f'INSERT INTO t VALUES (1, "«{RANDOM}»", \'«{RANDOM[:20]}»',
    f"CALL log_in('ann', '«{RANDOM}»')",
    "INSERT INTO t VALUES ('«$2b$12$abcdefghijklmnopqrstuvwxyz»')",
    "INSERT INTO t VALUES ('«eyJhbGciOiJub25lIn0.eyJhIjoxfQ.e30»')",
    '{"find": "users", "filter": {"name": "ann", "resetToken": {"$in": ["«plum»", "«pear»"]}}}',
    "db.users.updateOne({name: 'ann'}, {$set: {passwordHash: '«plum»', pin: «1234»}})",
    f'{{"insert": "users", "documents": [{{"a": "«{RANDOM}»"}}]}}',
    "HSET user:1 name ann password «plum» city Rome",
    "SETEX api_token:ann 3600 «plum»",
    "AUTH ann «plum»",
    "HELLO 3 AUTH ann «plum» SETNAME web",
    "CONFIG SET requirepass «plum»",
    "GET session:«0b9f4c1e-7d2a-4e8b-9c3f-5a6d7e8f9a0b»",
    f"get cache:«{RANDOM}»",
]
MESSAGES = [
    "ERROR: duplicate key\nDETAIL:  Key (user_id, token)=(«7, pl)um») already exists.",
    f"Key (a)=(«{RANDOM}») is not present in table",
    "Error 1062 (23000): Duplicate entry '«plum»' for key 'users.idx_users_api_token'",
    "with unique index 'IX_Users_ApiKey'. The duplicate key value is («plum»).",
    'E11000 duplicate key error index: token_1 dup key: { token: "«plum»" }',
    f"Failing row contains (1, ann, «{RANDOM}», null).",
    "[SQL: INSERT INTO t (a, password) VALUES (?, ?)]\n[parameters: «('ann', 'plum')]»\n(More)",
    "can't select a row, it's gone: UPDATE t SET secret = '«plum»' failed after 120000 ms",
    """the user's 'condition "api_token"='«plum»' failed""",
]


def split(marked):
    """(the text, what must be shown of it)."""
    pieces = marked.replace("»", "«").split("«")
    return "".join(pieces), "REDACTED".join(pieces[::2])


@pytest.mark.integration
@pytest.mark.parametrize("marked", STATEMENTS + MESSAGES)
def test_only_the_secrets_are_hidden(marked):
    text, hidden = split(marked)
    assert hide_credentials(text) == hidden
    assert hide_credentials(hidden) == hidden
    assert name_secret(hidden) == ""
    assert name_secret(unify_values(text)) == name_secret(text)


@pytest.mark.parametrize("quote", ["query failed: {}".format, json.dumps, repr, "a\n{}\n".format])
def test_a_statement_is_also_hidden_inside_other_text(quote):
    for marked in STATEMENTS:
        if "«plum»" in marked:
            assert "plum" not in hide_credentials(f"at noon {quote(split(marked)[0])}"), marked


def test_the_probe_leaves_no_secret_in_a_statement():
    """But for one in a comment, which it keeps."""
    for marked in STATEMENTS:
        if marked.upper().startswith(("SELECT", "INSERT", "UPDATE")) and "/*" not in marked:
            system = "mysql" if re.search(r"`|O\\'", marked) else "postgresql"
            recorded = read_statement(split(marked)[0], system)[1]
            assert "plum" not in recorded
            assert name_secret(recorded) == "", recorded


@pytest.mark.integration
def test_a_statement_may_be_cut_anywhere():
    for marked in STATEMENTS:
        text = split(marked)[0]
        # A column that follows its value is lost with the cut.
        if (at := text.find("plum")) > 0 and not any(
            one in marked for one in ("»' = u.", "AS s (", "»' AS token")
        ):
            for end in range(at + 3, len(text)):
                assert "plu" not in hide_value("db.statement", text[:end]), text[:end]


@pytest.mark.integration
@pytest.mark.parametrize(
    "text",
    [
        "UPDATE t SET token_count = 1234567, token_type = 'Bearer', key = 'theme'",
        "UPDATE t SET password_changed_at = '2024-01-03 12:00:00', is_secret = 'yes'",
        "SELECT password, token FROM t WHERE kind = 'password' AND length(password) > 100",
        "SELECT 1 FROM t WHERE token = $1 AND pin = :pin AND pw = @p1 AND secret = %(secret)s",
        "SELECT 1 FROM t WHERE token = '?' OR token = '' OR token IS NULL OR secret = true",
        'UPDATE t SET "token" = "excluded"."a", "secret" = "old_secret" WHERE "a" = "token"',
        "SELECT 1 FROM t WHERE token IN (SELECT token FROM u WHERE name = 'ann')",
        "SELECT 1 FROM t WHERE id = '0b9f4c1e-7d2a-4e8b-9c3f-5a6d7e8f9a0b'",
        "SELECT 1 FROM t WHERE uri = 'http://a/users/01HMDZHAN8P78MRGGY6G6HN788/statuses/all'",
        "SELECT 1 FROM t WHERE a = '/var/lib/app/uploads/2024/01/03/IMG_20240103_120000.png'",
        "SELECT 1 FROM t WHERE a = 'AbstractSingletonProxyFactoryBeanV2Impl'",
        "SELECT 1 FROM t WHERE a = '0012_alter_customer_shipping_address_and_more'",
        f'SELECT 1 FROM "tmp_{RANDOM}" JOIN {RANDOM}',
        "SELECT 1 /*traceparent='00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01'*/",
        "15 queries like SELECT … FROM users WHERE token = ? take 120000 µs in 'web'",
        """cursor.execute("SELECT 1 FROM t WHERE token = '" + token + "'")""",
        "Key (email)=(ann@example.com) already exists.",
        "Duplicate entry 'ann' for key 'tokens.PRIMARY'",
        '{"find": "users", "projection": {"password": 0}, "filter": {"token": "?"}}',
        "trace 4bf92f3577b34da6a3ce929d0e0e4736, where the token expired",
        "Set password to continue",
        "SET session:? ?",
    ],
)
def test_other_values_stay(text):
    assert hide_credentials(text) == text
    assert name_secret(text) == ""


@pytest.mark.parametrize(
    ("secrecy", "names"),
    [
        (Secrecy.PASSWORD, "password PASSWD password_hash hashed_password userPwd pin password2"),
        (Secrecy.TOKEN, "api_token client_secret session_key apiKey APIKEY refreshtoken jwt"),
        (Secrecy.POSSIBLE, "session_id salt"),
        (Secrecy.NONE, "token_count token_type key password_changed_at tokens shipping spin"),
        (Secrecy.NONE, "is_secret next_page_token boarding_pass token_id public_key code hash"),
    ],
)
def test_a_column_is_judged_by_its_last_word(secrecy, names):
    assert {name: judge_column(name) for name in names.split()} == dict.fromkeys(
        names.split(), secrecy
    )


@pytest.mark.integration
@pytest.mark.parametrize(
    "make",
    [
        lambda chance: chance.randbytes(16).hex(),
        lambda chance: base64.b32encode(chance.randbytes(20)).decode(),
        lambda chance: base64.b64encode(chance.randbytes(32)).decode(),
        lambda chance: base64.urlsafe_b64encode(chance.randbytes(32)).decode(),
        lambda chance: "".join(chance.choices(string.ascii_letters + string.digits, k=32)),
        lambda chance: "".join(chance.choices(string.ascii_lowercase + string.digits, k=32)),
        lambda chance: "".join(chance.choices(string.ascii_letters, k=40)),
    ],
)
def test_nearly_all_random_tokens_are_found_whole(make):
    chance = random.Random(1)
    tokens = [make(chance) for _ in range(1000)]
    assert sum((0, len(token)) not in find_random(token) for token in tokens) <= 2


def test_a_random_string_has_at_least_32_characters():
    assert ({*find_random(RANDOM)}, {*find_random(RANDOM[1:])}) == ({(0, 32)}, set())


@pytest.mark.integration
@pytest.mark.parametrize(
    "unit",
    [
        *("(", "token=(", "pin=1,", "'", "\\'", "/*", "$a$", "SELECT ", "update ", "Key (a)=("),
        *("GET a/", "eyJ", "INSERT INTO t (pin) VALUES ", '"token":', "Duplicate entry '", "a."),
    ],
)
def test_a_secret_is_hidden_before_a_long_text_of_near_matches(unit):
    hidden = hide_credentials(f"UPDATE t SET secret = 'plum', {unit * 1000}")
    assert hidden.startswith("UPDATE t SET secret = 'REDACTED', ")


@pytest.mark.parametrize(
    ("key", "value", "statement", "shown"),
    [
        ("db.query.parameter.api_token", "plum", "", "REDACTED"),
        ("db.query.parameter.1", "plum", "UPDATE t SET a = ?, pin = ?", "REDACTED"),
        ("db.query.parameter.1", "plum", "UPDATE t SET a = ?, b = ?", "plum"),
        ("db.query.parameter.1", "?", "UPDATE t SET a = ?, pin = ?", "?"),
        ("pgx.query.parameters", '["plum"]', "INSERT INTO t (token) VALUES ($1)", "REDACTED"),
        ("db.statement.parameters", f"('ann', '{RANDOM}')", "", "('ann', 'REDACTED')"),
        ("db.statement", f'{{"a": "{RANDOM}"}}', "", '{"a": "REDACTED"}'),
        ("db.statement", "auth plum", "", "auth REDACTED"),
        ("build", f'{{"a": "{RANDOM}"}}', "", f'{{"a": "{RANDOM}"}}'),
    ],
)
def test_an_attribute_is_hidden_by_its_key_and_its_statement(key, value, statement, shown):
    assert hide_value(key, value, statement) == shown
