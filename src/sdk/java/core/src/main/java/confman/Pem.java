package confman;

import confman.ConfmanException.Kind;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A PEM file with certificates, or with a private key as PKCS #8, PKCS #1 or SEC 1. */
final class Pem {
    private static final Pattern CERTIFICATE = Pattern.compile("-----BEGIN CERTIFICATE-----([^-]+)-----END");
    private static final Pattern KEY = Pattern.compile("-----BEGIN (RSA |EC )?PRIVATE KEY-----([^-]+)-----END");
    private static final int DER_INTEGER = 0x02;
    private static final int DER_OCTET_STRING = 0x04;
    private static final int DER_SEQUENCE = 0x30;

    private final Path file;
    private final String text;

    private Pem(Path file, String text) {
        this.file = file;
        this.text = text;
    }

    static Pem read(Path file) {
        return new Pem(file, TextFiles.read(file));
    }

    /** Reads a file of the system, whose comments can have any encoding. */
    static Pem readLeniently(Path file) throws IOException {
        return new Pem(file, TextFiles.readLeniently(file));
    }

    /** Returns at least one certificate. */
    List<Certificate> certificates() {
        List<Certificate> certificates = new ArrayList<>();
        Matcher block = CERTIFICATE.matcher(text);
        try {
            while (block.find()) {
                var der = new ByteArrayInputStream(Base64.getMimeDecoder().decode(block.group(1)));
                certificates.add(CertificateFactory.getInstance("X.509").generateCertificate(der));
            }
        } catch (CertificateException | IllegalArgumentException e) {
            throw invalid("invalid certificate: " + e.getMessage());
        }
        if (certificates.isEmpty()) {
            throw invalid("no certificate in PEM format");
        }
        return certificates;
    }

    /** Returns the private key that belongs to the key of a certificate. */
    PrivateKey privateKey(PublicKey publicKey) {
        Matcher block = KEY.matcher(text);
        if (!block.find()) {
            boolean isEncrypted = text.contains("ENCRYPTED");
            throw invalid(isEncrypted ? "the private key is encrypted" : "no private key in PEM format");
        }
        try {
            byte[] der = Base64.getMimeDecoder().decode(block.group(2));
            var spec = new PKCS8EncodedKeySpec(block.group(1) == null ? der : toPkcs8(der, publicKey));
            PrivateKey key = KeyFactory.getInstance(publicKey.getAlgorithm()).generatePrivate(spec);
            requirePair(key, publicKey);
            return key;
        } catch (GeneralSecurityException | IllegalArgumentException e) {
            throw invalid("the private key is invalid, or does not belong to the certificate");
        }
    }

    /** Without this check, a wrong key would look like an outage. */
    private static void requirePair(PrivateKey privateKey, PublicKey publicKey) throws GeneralSecurityException {
        String algorithm = switch (publicKey.getAlgorithm()) {
            case "RSA" -> "SHA256withRSA";
            case "EC" -> "SHA256withECDSA";
            default -> publicKey.getAlgorithm();
        };
        byte[] message = {1};
        Signature signature = Signature.getInstance(algorithm);
        signature.initSign(privateKey);
        signature.update(message);
        byte[] signed = signature.sign();
        signature.initVerify(publicKey);
        signature.update(message);
        if (!signature.verify(signed)) {
            throw new KeyException();
        }
    }

    /** Wraps a key for the JDK (RFC 5208). Its AlgorithmIdentifier is the first member of the encoded public key. */
    private static byte[] toPkcs8(byte[] key, PublicKey publicKey) {
        byte[] algorithm = derContent(derContent(publicKey.getEncoded()));
        var members = new ByteArrayOutputStream();
        members.writeBytes(derElement(DER_INTEGER, new byte[] {0}));
        members.writeBytes(derElement(DER_SEQUENCE, algorithm));
        members.writeBytes(derElement(DER_OCTET_STRING, key));
        return derElement(DER_SEQUENCE, members.toByteArray());
    }

    /** Returns the content of the first element. A length from 128 on begins with the number of its bytes. */
    private static byte[] derContent(byte[] der) {
        int lengthBytes = der[1] < 0 ? der[1] & 0x7F : 0;
        int length = lengthBytes == 0 ? der[1] : new BigInteger(1, der, 2, lengthBytes).intValue();
        int start = 2 + lengthBytes;
        return Arrays.copyOfRange(der, start, start + length);
    }

    private static byte[] derElement(int tag, byte[] content) {
        var element = new ByteArrayOutputStream();
        element.write(tag);
        if (content.length > 0xFF) {
            element.write(0x82);
            element.write(content.length >> 8);
        } else if (content.length > 0x7F) {
            element.write(0x81);
        }
        element.write(content.length);
        element.writeBytes(content);
        return element.toByteArray();
    }

    private ConfmanException invalid(String why) {
        return new ConfmanException(Kind.INVALID, "cannot use " + file + ": " + why);
    }
}
