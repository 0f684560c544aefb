"""The side of `dev --races` that is outside the application, whose own is `probe/races/serving/`.

`planning` decides which `tasks` to run, and where; `partners` and `suspects` say which requests
belong together.
`following` turns the results into records, and knows which races newer code has to be tried for;
`footprints` says whether such a try counts.
`coordinating` talks to the forks, and `storing` makes spans of the records, which the check
`replay` reads. `skipping` notes what was not raced, and `explaining` words why.
`tokens` takes the secrets of outside calls out of the results.
"""
