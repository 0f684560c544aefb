"""The PRAM of Fortune and Wyllie: processors in lockstep over a shared memory."""
