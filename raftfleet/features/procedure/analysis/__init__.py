"""The changes that an observed procedure made, and its safety margin."""
