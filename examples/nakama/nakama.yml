# The example's settings. Add a STADION_TICKET_SECRET of your own.
runtime:
  env:
    - STADION_URL=http://127.0.0.1:8743
    - STADION_FLEET=lobby
    - STADION_SEATS=true
    - STADION_REJOIN=true
    - STADION_CLAIM_SECONDS=60
matchmaker:
  # The default is 15.
  interval_sec: 1
