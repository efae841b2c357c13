# Prints `pem BASE64` or `failed REASON` for each of "$@", which is `file PATH` or `port ADDRESS:PORT [PROTOCOL]`.
# Only certificates are printed, never keys. A file that does not exist has none.
# include as_node.sh
for source; do
  text=
  case $source in
    file*)
      path=${source#file }
      text=$(read_file "$path" 2>/dev/null) ||
        case $(LC_ALL=C stat -L -- "$path" 2>&1) in *"No such file"*) ;; *) echo "failed denied"; continue ;; esac
      ;;
    *)
      command -v openssl >/dev/null || { echo "failed openssl is not installed"; continue; }
      set -- $source
      text=$(timeout 3 openssl s_client -showcerts -connect "$2" ${3:+-starttls "$3"} 2>/dev/null </dev/null)
      case $text in *"BEGIN CERTIFICATE"*) ;; *) echo "failed it served no certificate"; continue ;; esac
      ;;
  esac
  echo "pem $(printf '%s\n' "$text" | sed -n '/-BEGIN CERTIFICATE-/,/-END CERTIFICATE-/p' | encoded)"
done
