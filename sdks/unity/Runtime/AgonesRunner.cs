using System.Collections.Generic;
using UnityEngine;

namespace Agones
{
    /// <summary>
    /// A hidden object that survives scene changes. It sends the components' health pings and runs their callbacks,
    /// so that both continue when a component is disabled or destroyed.
    /// </summary>
    [AddComponentMenu("")]
    internal sealed class AgonesRunner : MonoBehaviour
    {
        private static AgonesRunner instance;
        private readonly List<AgonesSdk> components = new List<AgonesSdk>();

        public static void Add(AgonesSdk component)
        {
            if (instance == null)
            {
                var host = new GameObject("Agones SDK") { hideFlags = HideFlags.HideInHierarchy };
                DontDestroyOnLoad(host);
                instance = host.AddComponent<AgonesRunner>();
            }
            // Otherwise each reload of a scene would add another stream of pings. A destroyed component equals null.
            foreach (var earlier in instance.components)
            {
                if (earlier == null && component.healthEnabled) earlier.healthEnabled = false;
            }
            instance.components.Add(component);
        }

        private void Update()
        {
            // A callback can add a component.
            for (var index = 0; index < components.Count; index++) components[index].RunFrame();
        }

        private void OnDestroy()
        {
            foreach (var component in components) component.CloseClient();
        }
    }
}
