/* A part of the static program: it looks up host names in /etc/hosts and by DNS only, and users and groups only in
   their files. For another service in /etc/nsswitch.conf, it would load a library of the system. That library needs
   the C library that it was built for, and can crash the program. */
#include <nss.h>

__attribute__((constructor)) static void restrict_services(void) {
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");
}
