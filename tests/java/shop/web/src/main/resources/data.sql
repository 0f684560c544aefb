insert into customer (id, name) select x, 'customer ' || x from system_range(1, 20);
insert into purchase (id, name, customer_id) select x, 'purchase ' || x, x from system_range(1, 20);
insert into brand (id, name) select x, 'brand ' || x from system_range(1, 20);
insert into product (id, name, brand_id) select x, 'product ' || x, x from system_range(1, 20);
insert into review (id, name, product_id) select x, 'review ' || x, x from system_range(1, 20);
insert into bundle (id, name) select x, 'bundle ' || x from system_range(1, 20);
insert into bundle_products (bundle_id, products_id) select x, x from system_range(1, 20);
insert into account (id, name) select x, 'account ' || x from system_range(1, 20);
insert into profile (id, name, account_id) select x, 'profile ' || x, x from system_range(1, 20);
-- for a pool without auto-commit
commit;
