require("./blocking.cjs").spin(400);
