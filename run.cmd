@setlocal & set "launcher=python" & call python -c "" >nul 2>&1 & if errorlevel 1 set "launcher=py -3"
@%launcher% "%~dp0run" %*
