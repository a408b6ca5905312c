"""A FastAPI application for `gunicorn --preload`."""

import os
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from fastapi import FastAPI
from pydantic import BaseModel, PositiveInt

import confman


class Pool(BaseModel, frozen=True):
    size: PositiveInt


class Settings(BaseModel, frozen=True):
    pool: Pool


config = confman.live("shop/prod", parse=Settings.model_validate, cache="shop.cache")


@asynccontextmanager
async def lifespan(_app: FastAPI) -> AsyncIterator[None]:
    async with config:
        yield


app = FastAPI(lifespan=lifespan)


@app.get("/")
async def size() -> dict[str, int]:
    time.sleep(0.02)  # noqa: ASYNC251 - a busy worker leaves the next request to another one
    return {"pid": os.getpid(), "size": config.get().pool.size}
