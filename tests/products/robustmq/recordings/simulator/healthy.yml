robustmq:
  versions-differ: unchecked
  known-defects: unchecked
