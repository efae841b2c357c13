# Prints the environment files of a unit that exist. In: $service.
systemctl show --property=EnvironmentFiles --value -- "$service" | sed 's/ (.*//' | xargs -r ls -d 2>/dev/null
