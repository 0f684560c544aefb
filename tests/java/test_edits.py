"""The daily loop: a finding, an edit, a restart, and "fixed"."""

import pytest
from tests.java.runs import Run
from tests.java.shops import Shop, run_tool
from tests.support.bodies import BODIES, check_hashes, post

pytestmark = pytest.mark.extended

LISTS = "stock/src/main/java/example/stock/Lists.java"
SETTINGS = "web/src/main/resources/application.properties"
BATCH_FETCHING = "spring.jpa.properties.hibernate.default_batch_fetch_size=50"
COMMAND = "--", "mvn", "-B", "-q", "-Pdevtools", "compile", "spring-boot:run"


def test_a_fix_is_seen_after_a_restart_by_devtools_and_in_the_next_run(tmp_path, full_cache):
    shop = Shop(tmp_path, 3)
    with Run(shop, tmp_path, full_cache).serving(*COMMAND) as terminal:
        for url in ("/lazy-collection", "/lazy-object"):
            assert terminal.visit(url).startswith("200 21 queries N+1")
        shop.edit(LISTS, "customers.findAll()", "customers.findWithPurchases()")
        run_tool(shop.folder, "mvn", "-B", "-q", "-pl", "stock", "compile")
        (shop.folder / "web/target/classes/restart.txt").write_text("now")
        terminal.wait_for_shop()
        assert "fixed: 21 → 1 query" in terminal.visit("/lazy-collection")
        assert "still N+1" in terminal.visit("/lazy-object")

    shop.edit(SETTINGS, "spring.jpa.", f"{BATCH_FETCHING}\nspring.jpa.")  # as the finding advises
    with Run(shop, tmp_path, full_cache).serving(*COMMAND) as terminal:
        assert "fixed: 21 → 2 queries" in terminal.visit("/lazy-object")
        assert terminal.visit("/lazy-collection") == "200 1 query"


@pytest.mark.parametrize("boot", [3, 4])
def test_the_same_body_has_the_same_hash(boot, packaged, tmp_path, full_cache):
    run = Run(packaged(boot), tmp_path, full_cache)
    with run.serving("--", "java", "-jar", "web/target/shop.jar") as terminal:
        for _name, body in BODIES:
            assert post(terminal.shop_port, "/length", body) == str(len(body))
        terminal.visit("/fixed/thymeleaf")
    check_hashes([span for span in run.spans if span.get("url.path") == "/length"])
