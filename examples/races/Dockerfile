# The application's environment, with spanproof. See docs/races-in-a-container.md.
FROM docker.io/library/python:3.12-slim AS wheel
# compose.yaml says where the clone is. The compiler that this downloads stays in this stage.
COPY --from=spanproof . /spanproof
RUN pip wheel --no-cache-dir --no-deps -w /wheel /spanproof

FROM docker.io/library/python:3.12-slim
RUN --mount=from=wheel,source=/wheel,target=/wheel \
    pip install --no-cache-dir "$(echo /wheel/*.whl)[serve]"
WORKDIR /app
COPY requirements.txt .
RUN pip install --no-cache-dir -r requirements.txt
