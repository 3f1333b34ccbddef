using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using static Stadion.Client.InvalidRequestException;

namespace Stadion.Client;

/// <summary>The token and the TLS settings. Files are read for each request, so a rotation applies at once.</summary>
internal sealed class Credentials
{
    private readonly object gate = new();
    private readonly ClientOptions options;
    private string? token;
    private SslClientAuthenticationOptions tls = new();
    private (string? Ca, string? Cert, string? Key) tlsFiles;

    public Credentials(ClientOptions options)
    {
        Check(options.Token is null || options.TokenFile is null, "give Token or TokenFile, not both");
        Check(options.Ca is null || options.CaFile is null, "give Ca or CaFile, not both");
        Check((options.CertFile is null) == (options.KeyFile is null), "CertFile and KeyFile need each other");
        this.options = options;
        var problem = Try(LoadToken) ?? Try(LoadTls);
        Check(problem is null, $"cannot load the credentials: {problem}");
    }

    /// <summary>Tls is the same object until a file changes.</summary>
    public (string? Token, SslClientAuthenticationOptions Tls) Current()
    {
        lock (gate)
        {
            // While a rotation is under way, the previous credentials stay in use.
            _ = Try(LoadToken);
            _ = Try(LoadTls);
            return (token, tls);
        }
    }

    private static string? Try(Action load)
    {
        try
        {
            load();
            return null;
        }
        catch (Exception error) when (error is InvalidRequestException or CryptographicException or ArgumentException)
        {
            return error.Message;
        }
    }

    private void LoadToken()
    {
        var text = (Read(options.TokenFile, nameof(options.TokenFile)) ?? options.Token)?.Trim();
        var isWord = text is null || (text != "" && text.All(each => each is >= '!' and <= '~'));
        Check(isWord, "the token must be one word of visible ASCII characters");
        token = text;
    }

    private void LoadTls()
    {
        var ca = Read(options.CaFile, nameof(options.CaFile)) ?? options.Ca;
        var cert = Read(options.CertFile, nameof(options.CertFile));
        var key = Read(options.KeyFile, nameof(options.KeyFile));
        if ((ca, cert, key) == tlsFiles) return;
        var loaded = new SslClientAuthenticationOptions();
        if (ca is not null) Trust(loaded, Parse(ca, "the CA"));
        if (cert is not null)
        {
            var chain = Parse(cert, nameof(options.CertFile));
            var identity = X509Certificate2.CreateFromPem(cert, key);
            // Windows cannot use a key that exists only in memory for TLS.
            if (OperatingSystem.IsWindows()) identity = new X509Certificate2(identity.Export(X509ContentType.Pkcs12));
            loaded.ClientCertificateContext = SslStreamCertificateContext.Create(identity, chain, offline: true);
        }
        (tls, tlsFiles) = (loaded, (ca, cert, key));
    }

    private static void Trust(SslClientAuthenticationOptions settings, X509Certificate2Collection authorities)
    {
        settings.CertificateChainPolicy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        settings.CertificateChainPolicy.CustomTrustStore.AddRange(authorities);
        // .NET trusts only self-signed authorities. A chain through an intermediate one may lack a trusted root, and nothing else.
        settings.RemoteCertificateValidationCallback = (_, _, chain, errors) =>
            errors == SslPolicyErrors.None
            || (errors == SslPolicyErrors.RemoteCertificateChainErrors
                && chain is not null
                && chain.ChainStatus.All(each => each.Status is X509ChainStatusFlags.PartialChain or X509ChainStatusFlags.UntrustedRoot)
                && chain.ChainElements.Any(each => authorities.Any(authority => authority.RawData.SequenceEqual(each.Certificate.RawData))));
    }

    private static X509Certificate2Collection Parse(string pem, string source)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPem(pem);
        Check(certificates.Count > 0, $"{source} has no PEM certificate");
        return certificates;
    }

    /// <summary>The error leaves the path out, in case it is a secret that was passed by mistake.</summary>
    private static string? Read(string? path, string option)
    {
        try
        {
            return path is null ? null : File.ReadAllText(path);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new InvalidRequestException($"cannot read {option}: {error.GetType().Name}");
        }
    }
}
