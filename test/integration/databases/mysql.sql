-- One object of each kind that a database can have. Only MariaDB reads the comments that begin with M.
CREATE TABLE orders (id int AUTO_INCREMENT PRIMARY KEY, state enum('open', 'paid'), note text, more json, raw blob, flags bit(3), place point, FULLTEXT (note));
CREATE TABLE items (order_id int, price int CHECK (price >= 0), twice int AS (price * 2) STORED, FOREIGN KEY (order_id) REFERENCES orders (id));
CREATE TABLE `odd ``name``; ü` (a varchar(9) CHARACTER SET latin1) ENGINE = MyISAM COMMENT 'FROM app.items';
CREATE TABLE app (id int) PARTITION BY HASH (id) PARTITIONS 2;
/*M! CREATE SEQUENCE numbers START WITH 1000 NOCACHE */;
CREATE TABLE invoices (no bigint /*M! DEFAULT nextval(numbers) */, customer text);
INSERT INTO orders VALUES (7, 'paid', 'Ä 😀 INTO `app`.`items`', '{"a": "b\\nc"}', 0x00ff, 5, Point(1, 2));
INSERT INTO items (order_id, price) VALUES (7, 5);
INSERT INTO `odd ``name``; ü` VALUES ('ü');
INSERT INTO invoices (customer) VALUES ('a');
CREATE DEFINER = app FUNCTION plus(a int, b int) RETURNS int DETERMINISTIC RETURN a + b;
CREATE DEFINER = app VIEW totals AS SELECT orders.id, plus(price, 1) AS price FROM orders JOIN items LEFT JOIN app ON app.id = orders.id;
CREATE DEFINER = app VIEW all_totals AS SELECT sum(price) AS price FROM totals;
CREATE DEFINER = app TRIGGER raised BEFORE INSERT ON items FOR EACH ROW SET NEW.price = NEW.price + 1;
CREATE DEFINER = app TRIGGER doubled BEFORE INSERT ON items FOR EACH ROW PRECEDES raised SET NEW.price = NEW.price * 2;
CREATE DEFINER = app EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM app;
DELIMITER //
CREATE DEFINER = app PROCEDURE tidy() BEGIN DELETE FROM app; SELECT 'done;'; END //
